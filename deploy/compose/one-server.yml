# One server behind a proxy that gets its certificate by itself:
#
#   HOST=chat.example docker compose -f deploy/compose/one-server.yml up --detach
#
# Without HOST it is https://localhost/, with a certificate that your browser does not know.
name: rookery
services:
  rookery:
    image: rookery:0.5.0
    build: ../..
    environment:
      ROOKERY__LISTEN__ADDRESS: 0.0.0.0:8080
      ROOKERY__LISTEN__PUBLIC_URL: https://${HOST:-localhost}
      ROOKERY__LISTEN__BEHIND_PROXY: "true"
      ROOKERY__LISTEN__TRUSTED_PROXIES: 172.30.76.254
    volumes:
      - data:/data
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s
    restart: unless-stopped

  proxy:
    image: docker.io/library/caddy:2
    environment:
      HOST: ${HOST:-localhost}
    volumes:
      - ./Caddyfile:/etc/caddy/Caddyfile:ro
      - certificates:/data
    ports: ["80:80", "443:443"]
    networks:
      default:
        # Only this address may name a client's IP address.
        ipv4_address: 172.30.76.254
    restart: unless-stopped

networks:
  default:
    ipam:
      config:
        - subnet: 172.30.76.0/24

volumes:
  data:
  certificates:
