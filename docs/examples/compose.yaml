# An application and its Redis, for development only. docs/install.md has Dockerfiles for the application.
services:
  app:
    build: .
    environment:
      # Holdfast normally waits 30 s before it uses an empty server. This parameter skips that wait, so use it only in
      # development. redis-py rejects it.
      HOLDFAST_NODES: redis://redis?disposable=true
    depends_on: [redis]

  redis:
    image: redis:7
    command: [redis-server, --save, ""]
