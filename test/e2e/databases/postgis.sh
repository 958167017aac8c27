# Like the init script of the official PostGIS image, this creates a template database, and gives it and the user's database the extensions.
sql -d postgres -c 'CREATE DATABASE template_postgis IS_TEMPLATE true'
for database in template_postgis "$POSTGRES_DB"; do
  for extension in postgis postgis_topology fuzzystrmatch postgis_tiger_geocoder; do
    sql -d "$database" -c "CREATE EXTENSION IF NOT EXISTS $extension"
  done
done
