/** Stands in for your login: a visitor has a secret id, and a name of their own choice. */
import { cookies } from 'next/headers';
import { redirect } from 'next/navigation';
import { z } from 'zod';

const visitorSchema = z.object({ id: z.uuid(), name: z.string().trim().min(1).max(30) });
type Visitor = z.infer<typeof visitorSchema>;

export async function currentVisitor(): Promise<Visitor | undefined> {
  const jar = await cookies();
  return visitorSchema.safeParse({ id: jar.get('id')?.value, name: jar.get('name')?.value }).data;
}

export async function requireVisitor(): Promise<Visitor> {
  return (await currentVisitor()) ?? redirect('/');
}

export async function signIn(name: string): Promise<void> {
  const jar = await cookies();
  jar.set('id', crypto.randomUUID(), { httpOnly: true, sameSite: 'lax' });
  jar.set('name', name, { httpOnly: true, sameSite: 'lax' });
}
