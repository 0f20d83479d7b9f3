apiVersion: v2
name: ipvland
description: ipvlan networks for pods
version: 1.2.0
appVersion: 1.2.0
kubeVersion: ">= 1.30.0-0"
