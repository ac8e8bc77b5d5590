/** WebSockets to the server that served this page. */
import { addressOf, type Query } from './request.ts';

export function openSocket(path: string, query?: Query): WebSocket {
  return new WebSocket(addressOf(path, query).replace(/^http/, 'ws'));
}

/** Detaches and closes a socket. One that is still connecting is closed once open, to avoid a browser warning. */
export function closeSocket(socket: WebSocket): void {
  socket.onmessage = null;
  socket.onclose = null;
  if (socket.readyState === WebSocket.CONNECTING) socket.onopen = () => socket.close();
  else socket.close();
}
