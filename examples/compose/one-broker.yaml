# One broker for development, without TLS or logins. After `make image` and `docker load`:
#   docker compose -f one-broker.yaml up --wait
#
# Programs on this machine connect to 127.0.0.1:9092, and other services of this file to flotilla:29092.
# The console is at http://127.0.0.1:9644/.
name: flotilla-one

services:
  flotilla:
    image: flotilla:latest
    pull_policy: never
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:9644:9644
    volumes:
      - data:/var/lib/flotilla

volumes:
  data:
