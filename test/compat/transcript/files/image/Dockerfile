FROM registry:5000/box:1
ARG WORD=default
ENV WORD=$WORD
WORKDIR /app
COPY text .
RUN test "$WORD" != broken && echo "$WORD" >built
EXPOSE 80
CMD ["cat", "text", "built"]
