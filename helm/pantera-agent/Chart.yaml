apiVersion: v2
name: pantera-agent
description: Reports the images that a cluster uses to Pantera
type: application
version: 0.9.0
appVersion: "0.9.0"
