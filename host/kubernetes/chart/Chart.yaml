apiVersion: v2
name: ipvland
description: ipvlan networks for pods
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">= 1.30.0-0"
