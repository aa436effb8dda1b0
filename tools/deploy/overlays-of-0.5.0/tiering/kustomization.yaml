resources: [../stores]
components: [../../deploy/components/tiering]
