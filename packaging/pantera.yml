# The configuration of panterad: `man pantera.yml` lists all settings.
meta:
  home: /var/lib/pantera

  # A new node without TLS, trusted proxies or a cluster accepts only connections from this machine.
  # To serve plain HTTP to the network anyway:
  # host: "::"

  # Packages and files. Without this section they are in meta.home.
  # storage:
  #   type: s3
  #   bucket: artifacts
  #   region: eu-central-1

  # TLS for clients. panterad notices new files within ten seconds.
  # ssl:
  #   enabled: true
  #   cert: /etc/pantera/tls.pem
  #   key: /etc/pantera/tls.key
