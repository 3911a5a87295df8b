apiVersion: v2
name: pantera
description: A registry for packages, container images and files
type: application
version: 0.9.0
appVersion: "0.9.0"
# Pods sleep before they stop (1.30), and know their own number (1.28).
kubeVersion: ">=1.30.0-0"
