apiVersion: v2
name: flotilla
description: A Kafka-compatible message broker whose partitions are Raft groups
type: application
version: 0.1.0
keywords: [kafka, broker, raft]
# Broker ids come from the pods' ordinals, which begin at 1 and stand in a label.
kubeVersion: ">=1.28.0-0"
