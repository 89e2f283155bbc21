//! A reader of tests/harness/offset_readers.py. rskafka has no groups. usage: offset_reader BOOTSTRAP READ
use futures::TryStreamExt;
use rskafka::client::ClientBuilder;
use rskafka::client::consumer::{StartOffset, StreamConsumerBuilder};
use rskafka::client::partition::UnknownTopicHandling;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [name, topic, offset, max_bytes] = arguments[2].split(',').collect::<Vec<_>>()[..] else {
        return Err("a read has four fields".into());
    };
    let client = ClientBuilder::new(vec![arguments[1].clone()]).client_id(name).build().await?;
    let partition = client.partition_client(topic, 0, UnknownTopicHandling::Retry).await?;
    let mut stream = StreamConsumerBuilder::new(partition.into(), StartOffset::At(offset.parse()?))
        .with_max_wait_ms(2000)
        .with_max_batch_size(max_bytes.parse::<i32>()? + 1) // the limit is exclusive
        .build();
    while let Some((found, _)) = stream.try_next().await? {
        println!("{name} {} {}", found.offset, String::from_utf8(found.record.value.unwrap_or_default())?);
    }
    Ok(())
}
