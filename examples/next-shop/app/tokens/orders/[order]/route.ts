import { mintTaskToken } from 'conclave';
import { http } from '../../../../shop/http.ts';
import { checkout } from '../../../../shop/types.ts';
import { requireVisitor } from '../../../../shop/visitor.ts';

/** The visitor's id is part of the name, so nobody gets a token for the order of another. */
export async function POST(
  _: Request,
  { params }: { params: Promise<{ order: string }> },
): Promise<Response> {
  const { id } = await requireVisitor();
  const name = `${id}.${(await params).order}`;
  const { token } = await mintTaskToken({ ...http, type: checkout, name, send: ['pay'] });
  return new Response(token);
}
