FROM postgres:15
COPY --chmod=755 app /www/cgi-bin
CMD ["httpd", "-f", "-p", "3000", "-h", "/www"]
