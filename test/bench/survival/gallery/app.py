"""A gallery: each picture is a file, a row, and a job for the worker. Every library has its default timeouts."""
import os
import pathlib

import flask
import redis
import sqlalchemy

UPLOADS = pathlib.Path("/uploads")
database = sqlalchemy.create_engine(os.environ["DATABASE_URL"])
queue = redis.Redis(host="redis")
web = flask.Flask(__name__)


def execute(statement, **parameters):
    with database.begin() as connection:
        result = connection.execute(sqlalchemy.text(statement), parameters)
        return result.scalars().all() if result.returns_rows else []


@web.post("/pictures/<int:number>")
def add(number):
    (UPLOADS / str(number)).write_text("picture")
    execute("INSERT INTO pictures VALUES (:number)", number=number)
    queue.lpush("jobs", number)
    return "stored"


@web.get("/pictures")
def pictures():
    return {"rows": execute("SELECT number FROM pictures"), "files": [int(file.name) for file in UPLOADS.iterdir()]}


def work():
    execute("CREATE TABLE IF NOT EXISTS pictures (number bigint PRIMARY KEY, is_checked boolean)")
    while True:
        _, number = queue.brpop("jobs")
        execute("UPDATE pictures SET is_checked = true WHERE number = :number", number=int(number))
