// Runs in the pods' network. Opens the connections that its parent asks for, and passes their sockets to it.

import { connect } from 'node:net';

process.on('message', ({ id, host, port }) => {
  const socket = connect({ host, port }).pause();
  socket.on('connect', () => process.send({ id }, socket));
  socket.on('error', (error) => process.send({ id, error: error.message }));
});
process.on('disconnect', () => process.exit());
process.send({ id: 0 });
