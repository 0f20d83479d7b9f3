apiVersion: v2
name: ipvland
description: ipvlan networks for pods
version: 1.1.1
appVersion: 1.1.1
kubeVersion: ">= 1.30.0-0"
