# The config of the container image.  Variables win over it: FLOTILLAD_BROKER_ID sets broker_id.
# These listeners let everybody in, so they need FLOTILLAD_ALLOW_INSECURE=true.  To secure the broker,
# mount another config over this file.  Kafka's variables for listeners replace kafka_listener.
data_directory: /var/lib/flotilla
kafka_listener: 0.0.0.0:9092
kafka_advertised: auto
admin_listener: 0.0.0.0:9644
