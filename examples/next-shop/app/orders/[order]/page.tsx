import { Order } from '../../../components/order.tsx';
import { http } from '../../../shop/http.ts';

export default async function OrderPage({ params }: { params: Promise<{ order: string }> }) {
  const { order } = await params;
  return <Order key={order} url={http.url} order={order} />;
}
