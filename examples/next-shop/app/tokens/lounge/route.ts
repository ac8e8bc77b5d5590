import { mintTaskToken } from 'conclave';
import { http } from '../../../shop/http.ts';
import { lounge } from '../../../shop/types.ts';
import { requireVisitor } from '../../../shop/visitor.ts';

/** `as` is signed into the token, so the page cannot change its `caller`. */
export async function POST(): Promise<Response> {
  const as = await requireVisitor();
  const grants = { send: ['say'], events: true, start: {}, once: false };
  const { token } = await mintTaskToken({ ...http, type: lounge, name: 'main', as, ...grants });
  return new Response(token);
}
