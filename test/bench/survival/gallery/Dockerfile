FROM debian:13-slim
RUN apt-get update && apt-get install -y --no-install-recommends gunicorn python3-flask python3-psycopg2 python3-redis python3-sqlalchemy \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /app
COPY app.py .
