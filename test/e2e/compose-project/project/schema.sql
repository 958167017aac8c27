CREATE TABLE IF NOT EXISTS entries (id serial PRIMARY KEY, message text UNIQUE NOT NULL);
