import { connect } from '@flotilla/client';

const db = await connect(process.env.FLOTILLA_ENDPOINTS ?? '127.0.0.1:7401');
const orders = db.json('orders/');
await db.put('stock/tea', '10');
await db.transaction(async (tx) => {
  tx.increment('stock/tea', -3, { min: 0 }); // the commit fails if too few are left
  orders.in(tx).put('1001', { item: 'tea', count: 3 });
});
console.log((await db.get('stock/tea'))?.text()); // 7
console.log((await orders.get('1001'))?.value); // { item: 'tea', count: 3 }
await db.close();
