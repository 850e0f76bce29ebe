# Broker 1 of a secured cluster on three machines; README's "A secured cluster in five minutes" makes the files.
# Paths are relative to the directory in which the broker starts.
broker_id: 1
cluster_name: ships
data_directory: data

# The same list on every broker.
controllers: [1@10.1.0.1:19092, 2@10.1.0.2:19092, 3@10.1.0.3:19092]
peer_allow: [10.1.0.0/16]           # covers brokers that you will add later

listeners:
  - name: clients
    address: 0.0.0.0:9093
    advertised: auto                # behind NAT or a load balancer: the host:port that clients dial
    tls_certificate: listener-broker1.pem
    tls_key: listener-broker1.key
    sasl: [SCRAM-SHA-512, SCRAM-SHA-256, PLAIN]

  - name: brokers
    for: brokers
    address: 0.0.0.0:19092
    tls_ca: ca.pem
    tls_certificate: broker1.pem
    tls_key: broker1.key

  - name: admin
    for: admin
    address: 0.0.0.0:9644
    tls_certificate: listener-broker1.pem
    tls_key: listener-broker1.key
    sasl: [PLAIN]

# Only the first administrator may do what no ACL allows.
authorization: true
first_admin: admin
first_admin_password_file: admin.password
