FROM localhost:5000/postgres:15 AS db
STOPSIGNAL SIGINT

FROM localhost:5000/postgres:15 AS app
COPY --chmod=755 app /www/cgi-bin
CMD ["httpd", "-f", "-p", "3000", "-h", "/www"]
