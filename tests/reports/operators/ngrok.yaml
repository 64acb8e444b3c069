namespace: ngrok-ingress-controller
by: helm
labels: {app.kubernetes.io/instance: ngrok-ingress-controller, app.kubernetes.io/managed-by: Helm}
definitions:
  - Tunnel tunnels.ingress.k8s.ngrok.com v1alpha1
  - TCPEdge tcpedges.ingress.k8s.ngrok.com v1alpha1
workloads:
  ngrok-ingress-controller-manager:
    image: registry.example.com/ngrok/kubernetes-ingress-controller:0.12.0
    container: ngrok-ingress-controller
    program: manager
    lease: ngrok-ingress-controller-leader
    rules:
      - get,list,watch,create,update,patch,delete ingress.k8s.ngrok.com tunnels,tcpedges
      - get,update,patch ingress.k8s.ngrok.com tunnels/status,tcpedges/status
      - get,list,watch,update core services,services/status
