// A proxy that delays a server's replies.
#ifndef HOLDFAST_BENCH_LOAD_DELAY_PROXY_H_
#define HOLDFAST_BENCH_LOAD_DELAY_PROXY_H_

namespace holdfast::bench {

// Listens on a free loopback port, prints the port, and forwards connections to `server_port`. Each
// line of standard input sets the reply delay in microseconds and is echoed. The proxy exits at the
// end of standard input. Requests are not delayed.
int RunDelayProxy(int server_port);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_DELAY_PROXY_H_
