components: [../../deploy/components/archiver-tls] # without TLS: archiver
namespace: shop
images: [{ name: flotilla, newName: registry.example/flotilla }]
