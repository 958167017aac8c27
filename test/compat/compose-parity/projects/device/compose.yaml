# Only the host where the project is deployed has the device.
services:
  app:
    image: registry:5000/app:1
    command: [serve, 'od -An -tx1 -N 2 /dev/ttyUSB0 | xargs; get http://worker']
    devices: ['/var/lib/stick:/dev/ttyUSB0']
    ports: ['8116:80']
  worker:
    image: registry:5000/app:1
    command: [serve, 'od -An -tx1 -N 3 /dev/ttyACM0 | xargs']
    devices: ['/var/lib/stick:/dev/ttyACM0:r']
