apiVersion: v2
name: consens
description: A replicated key-value and coordination store
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.25.0-0"
