import leasehold.Leasehold;
import leasehold.LockOptions;
import leasehold.Partitions;

class PartitionsExample {
    public static void main(String[] args) throws InterruptedException {
        try (Leasehold client = Leasehold.open(System.getenv("LEASEHOLD_STORE"));
             Partitions worker = client.partitions(
                     "orders", 4, LockOptions.defaults(), PartitionsExample::consume)) {
            Runtime.getRuntime().addShutdownHook(new Thread(worker::close));
            worker.await();
        }
    }

    static void consume(Partitions.Partition partition) throws InterruptedException {
        while (!partition.isRevoked()) { // until it is handed over or lost
            partition.hold().check();
            System.out.println("reading partition " + partition.name()
                    + " with token " + partition.hold().fence());
            Thread.sleep(1000);
        }
    }
}
