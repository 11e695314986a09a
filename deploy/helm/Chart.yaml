apiVersion: v2
name: varve
description: A Varve cluster, a distributed append-only log that speaks Kafka's protocol
type: application
version: 0.6.0
appVersion: 0.6.0
# StatefulSet ordinals start at 1, like node ids.
kubeVersion: ">=1.27.0-0"
keywords: [kafka, log, queue]
