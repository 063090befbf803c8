use leasehold::{Begin, Client, Schedule, Turn};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(&std::env::var("LEASEHOLD_STORE")?)?;
    let outcome = report(&client).await;
    client.close().await?;
    outcome
}

async fn report(client: &Client) -> Result<(), Box<dyn std::error::Error>> {
    let job = client.job("report", Schedule::cron("0 3 * * *", "UTC")?)?;
    let begin = job.begin().await?;
    if let Begin::Turn(turn) = begin {
        let sent = send(&turn);
        match &sent {
            Ok(()) => turn.succeed().await?,
            Err(error) => turn.fail_with_error(error).await?,
        }
        sent?;
    } else if let Some(skip) = job.no_turn(&begin) {
        match skip.error {
            None => eprintln!("the report {}", skip.detail),
            Some(_) => return Err(format!("the report {}", skip.detail).into()),
        }
    }
    Ok(())
}

fn send(turn: &Turn) -> leasehold::Result<()> {
    turn.check()?; // call before each step; fails if the lock is lost
    println!("sending the report with token {}", turn.fence());
    Ok(())
}
