import { mintTaskToken } from 'conclave';
import { http } from '../../../shop/http.ts';
import { cart } from '../../../shop/types.ts';
import { requireVisitor } from '../../../shop/visitor.ts';

export async function POST(): Promise<Response> {
  const { id } = await requireVisitor();
  const grants = { send: ['remove'], context: ['items'] };
  const { token } = await mintTaskToken({ ...http, type: cart, name: id, ...grants });
  return new Response(token);
}
