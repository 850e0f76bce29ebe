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
    command: [flotillad, --environment]
    environment:
      FLOTILLAD_ALLOW_INSECURE: "true"
      FLOTILLAD_CONSOLE_OPEN_MESSAGES: "true"
      FLOTILLAD_DATA_DIRECTORY: /var/lib/flotilla
      FLOTILLAD_ADMIN_LISTENER: 0.0.0.0:9644
      # A broker tells each client the address for its later connections, so each network needs a listener.
      FLOTILLAD_LISTENERS: |
        - {name: host, address: "0.0.0.0:9092", advertised: "127.0.0.1:9092"}
        - {name: services, address: "0.0.0.0:29092", advertised: "flotilla:29092"}
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:9644:9644
    volumes:
      - data:/var/lib/flotilla

volumes:
  data:
