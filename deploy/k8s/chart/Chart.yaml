apiVersion: v2
name: rookery
description: A chat server with its web client, as a single server or as a cluster
type: application
version: 0.5.0
appVersion: 0.5.0
# The disruption budget's unhealthyPodEvictionPolicy needs this version.
kubeVersion: ">=1.27.0-0"
