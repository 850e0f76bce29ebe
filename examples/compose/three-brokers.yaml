# Three brokers for development, without TLS or logins. After `make image` and `docker load`:
#   docker compose -f three-brokers.yaml up --wait
#
# Programs on this machine connect to 127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094, and other services of this file to
# broker1:29092,broker2:29092,broker3:29092. The console is at http://127.0.0.1:9644/.
#
# Topics have three replicas, so clients work on after:
#   docker compose -f three-brokers.yaml kill broker2
name: flotilla-three

x-broker: &broker
  image: flotilla:latest
  pull_policy: never
  command: [flotillad, --environment]

x-environment: &environment
  FLOTILLAD_ALLOW_INSECURE: "true"
  FLOTILLAD_CONSOLE_OPEN_MESSAGES: "true"
  FLOTILLAD_DATA_DIRECTORY: /var/lib/flotilla
  FLOTILLAD_ADMIN_LISTENER: 0.0.0.0:9644
  FLOTILLAD_PEER_LISTENER: 0.0.0.0:19092
  FLOTILLAD_CONTROLLERS: 1@broker1:19092,2@broker2:19092,3@broker3:19092

# No broker depends on another: each becomes healthy only when the others run.
services:
  broker1:
    <<: *broker
    environment:
      <<: *environment
      FLOTILLAD_BROKER_ID: 1
      FLOTILLAD_LISTENERS: |
        - {name: host, address: "0.0.0.0:9092", advertised: "127.0.0.1:9092"}
        - {name: services, address: "0.0.0.0:29092", advertised: "broker1:29092"}
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:9644:9644
    volumes:
      - data1:/var/lib/flotilla

  broker2:
    <<: *broker
    environment:
      <<: *environment
      FLOTILLAD_BROKER_ID: 2
      FLOTILLAD_LISTENERS: |
        - {name: host, address: "0.0.0.0:9092", advertised: "127.0.0.1:9093"}
        - {name: services, address: "0.0.0.0:29092", advertised: "broker2:29092"}
    ports:
      - 127.0.0.1:9093:9092
      - 127.0.0.1:9645:9644
    volumes:
      - data2:/var/lib/flotilla

  broker3:
    <<: *broker
    environment:
      <<: *environment
      FLOTILLAD_BROKER_ID: 3
      FLOTILLAD_LISTENERS: |
        - {name: host, address: "0.0.0.0:9092", advertised: "127.0.0.1:9094"}
        - {name: services, address: "0.0.0.0:29092", advertised: "broker3:29092"}
    ports:
      - 127.0.0.1:9094:9092
      - 127.0.0.1:9646:9644
    volumes:
      - data3:/var/lib/flotilla

volumes:
  data1:
  data2:
  data3:
