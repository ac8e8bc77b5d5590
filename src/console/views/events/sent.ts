/** Fetches an event's JSON from the event stream, which retains only recent events. */
import { useEffect, useState } from 'preact/hooks';
import type { Line } from '../../api/shapes.ts';
import { closeSocket, openSocket } from '../../api/socket.ts';

interface Sent {
  readonly sequence?: number;
  readonly kind: string;
  readonly item?: { readonly id?: unknown };
}

const PATIENCE_MS = 2_000;

/** Null while loading, or if the event is no longer retained. */
export function useSent({ sequence, kind, about }: Line): string | null {
  const [text, setText] = useState<string | null>(null);
  useEffect(() => {
    setText(null);
    const socket = openSocket('events', { since: sequence - 1, kind });
    const patience = setTimeout(() => closeSocket(socket), PATIENCE_MS);
    socket.onmessage = ({ data }) => {
      const sent = JSON.parse(String(data)) as Sent;
      if (sent.sequence === undefined) return;
      const isIt = sent.item?.id === undefined || about === null || sent.item.id === about.id;
      if (sent.sequence === sequence && isIt) setText(JSON.stringify(sent, null, 2));
      if (sent.sequence > sequence || isIt) closeSocket(socket);
    };
    return () => {
      clearTimeout(patience);
      closeSocket(socket);
    };
  }, [sequence, kind, about?.id]);
  return text;
}
