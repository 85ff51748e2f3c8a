apiVersion: v2
name: baton
description: Servers and workers of Baton, a job scheduler and workflow orchestrator
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
