# Answers one request: with a redirect unless it came over HTTPS, and otherwise with $STATUS.
status=301
while read -r line && [ ${#line} -gt 1 ]; do
  echo "$line" | grep -qi '^x-forwarded-proto: https' && status=$STATUS
done
printf 'HTTP/1.1 %s X\r\nLocation: https://site.test/\r\nContent-Length: 0\r\nConnection: close\r\n\r\n' "$status"
