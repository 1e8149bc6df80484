# An application and its Redis, for development only. docs/install.md has Dockerfiles for the application.
services:
  app:
    build: .
    environment:
      # The parameter skips the safety wait of an empty server. redis-py and Holdfast 1.2 reject it.
      HOLDFAST_NODES: redis://redis?disposable=true
    depends_on: [redis]

  redis:
    image: redis:7
    command: [redis-server, --save, ""]
