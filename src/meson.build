foreach folder : ['base', 'share', 'haproxy', 'config', 'wire', 'swim', 'serf', 'rpc', 'announce', 'sidecar', 'task', 'keeper', 'etcd', 'tls', 'admin', 'reactor', 'app']
  subdir(folder)
endforeach
