/**
 * `datagrams.ts serve PORT` answers the datagrams for that port, including those for the multicast group `group`.
 * `datagrams.ts ask ADDRESS PORT` prints the answer, or nothing after three seconds.
 */
import { createSocket } from 'node:dgram';

const group = '239.1.2.3';
const [mode, ...rest] = process.argv.slice(2);
const port = Number(rest.at(-1));
if (mode === 'serve') {
  const socket = createSocket('udp4');
  socket.on('message', (_, from) => socket.send(`port ${port}`, from.port, from.address));
  socket.bind(port, () => socket.addMembership(group));
} else {
  const [address = ''] = rest;
  const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
  socket.on('message', (answer) => process.stdout.write(answer, () => process.exit()));
  socket.bind(() => {
    socket.setBroadcast(true);
    socket.send('hello', port, address);
  });
  setTimeout(() => process.exit(), 3000);
}
