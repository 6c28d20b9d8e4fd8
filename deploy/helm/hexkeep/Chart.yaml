apiVersion: v2
name: hexkeep
description: A partitioned, etcd-compatible key-value store whose members manage their own membership
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: '>=1.28.0-0'
keywords: [etcd, key-value, raft]
