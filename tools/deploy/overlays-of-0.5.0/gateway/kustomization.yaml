resources: [../stores]
components: [../../deploy/components/gateway-tls, ../../deploy/components/gateway-prefix]
namespace: shop
images: [{ name: flotilla, newName: registry.example/flotilla }]
