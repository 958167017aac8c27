/** A site that is slow to start, takes a moment over each request, has WebSockets, and shuts down as a well-behaved one does. */
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { Duplex } from 'node:stream';

const release = process.env['RELEASE'] ?? '';
const sockets = new Set<Duplex>();
const server = createServer((request, response) => {
  request.resume().on('end', () => setTimeout(() => response.end(release), 20));
});

// The image has no packages. RFC 6455 section 4.2.2 gives the handshake, and section 5.2 the frames.
server.on('upgrade', ({ headers }, socket) => {
  const hash = createHash('sha1').update(`${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`);
  const lines = ['Upgrade: websocket', 'Connection: Upgrade', `Sec-WebSocket-Accept: ${hash.digest('base64')}`];
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('\r\n')}\r\n\r\n`);
  sockets.add(socket);
  socket.on(
    'data',
    () => socket.writable && socket.write(Buffer.from([0x81, release.length, ...Buffer.from(release)])),
  );
  socket.on('error', () => socket.destroy()).on('close', () => sockets.delete(socket));
  socket.on('end', () => socket.end());
});

process.on('SIGTERM', () => {
  const goingAway = Buffer.from([0x88, 2, 0x03, 0xe9]);
  for (const socket of sockets) socket.end(goingAway);
  server.close(() => process.exit());
});
setTimeout(() => server.listen(8000), 1000);
