apiVersion: v2
name: tandem
description: A fault-tolerant messaging server with an HTTP/JSON API
version: 0.19.0
appVersion: 0.19.0
kubeVersion: ">=1.27.0-0"
