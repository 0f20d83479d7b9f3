apiVersion: v2
name: ipvland
description: ipvlan networks for pods
version: 2.0.0
appVersion: 2.0.0
kubeVersion: ">= 1.30.0-0"
