# Envoy as the sidecar of one Varve node. It pools the gRPC streams of all clients on a few connections.
# Start the node with listener=127.0.0.1:7170, and with this proxy's address as advertised.listener.
# Both hops are plaintext. To serve other machines, bind their interface and add a TLS transport socket.
#
# Produce and fetch streams never end by themselves, so a hot restart has to close them. Clients reopen them.
#   envoy -c envoy.yaml --drain-time-s 2 --parent-shutdown-time-s 4

static_resources:
  listeners:
    - name: varve
      address:
        socket_address: { address: 127.0.0.1, port_value: 7070 }
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: varve
                codec_type: HTTP2
                # Longer than the 10 minutes after which the node closes an idle stream.
                stream_idle_timeout: 660s
                route_config:
                  virtual_hosts:
                    - name: varve
                      domains: ["*"]
                      routes:
                        # The default timeout of 15 s would end long polls.
                        - { match: { prefix: / }, route: { cluster: node, timeout: 0s } }
                http_filters:
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
    - name: node
      # Each open stream counts as a request, and the default allows only 1,024.
      circuit_breakers:
        thresholds: [{ max_requests: 100000, max_pending_requests: 100000 }]
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: { http2_protocol_options: {} }
      load_assignment:
        cluster_name: node
        endpoints:
          - lb_endpoints:
              - endpoint:
                  address:
                    socket_address: { address: 127.0.0.1, port_value: 7170 }
